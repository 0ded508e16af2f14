# The Kafka codec. Only the broker links it, so the client library builds without Python.
set(generated ${PROJECT_BINARY_DIR}/generated/wire/kafka)
add_custom_command(
  OUTPUT ${generated}/messages.h ${generated}/messages.cc
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/generate.py ${generated}
  DEPENDS generate.py protocol.txt)
strandlog_library(kafka_codec
  SOURCES reader.cc writer.cc ${generated}/messages.cc ${generated}/messages.h
  DEPS strandlog_base)
target_include_directories(strandlog_kafka_codec PUBLIC ${PROJECT_BINARY_DIR}/generated)
