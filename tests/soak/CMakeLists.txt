# The model of tools/soak, without brokers.
add_test(NAME soak_model_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/model_test.py)
set_tests_properties(soak_model_test PROPERTIES LABELS unit TIMEOUT 300)
