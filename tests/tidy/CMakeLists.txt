
add_test(NAME tidy_test
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py ${CMAKE_SOURCE_DIR})
# Sees that tidy.py refuses what it should.
add_test(NAME tidy_self_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tidy_test.py)
set_tests_properties(tidy_test tidy_self_test PROPERTIES LABELS tidy TIMEOUT 600)

add_test(NAME mutant_patches_apply COMMAND ${CMAKE_SOURCE_DIR}/tests/mutants/run --check)
set_tests_properties(mutant_patches_apply PROPERTIES LABELS tidy TIMEOUT 60)
