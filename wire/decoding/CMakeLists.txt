strandlog_library(decoding
  SOURCES
    avro.cc
    avro_types.cc
    json_text.cc
    json_writer.cc
    logical_types.cc
    record_decoder.cc
    registry.cc
    shown_field.cc
  DEPS strandlog_base strandlog_http_target)

# Apart, so that the broker's shared library does not load libprotobuf into an application.
strandlog_library(protobuf
  SOURCES common_proto_files.cc protobuf.cc protobuf_files.cc protobuf_json.cc protobuf_parser.cc
  DEPS strandlog_decoding
  PRIVATE_DEPS PkgConfig::STRANDLOG_PROTOBUF)
