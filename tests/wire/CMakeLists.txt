add_library(wire_samples STATIC samples.cc)
target_include_directories(wire_samples PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(wire_samples PUBLIC strandlog_wire)

strandlog_test(wire_test
  SOURCES
    connection_verdicts_test.cc
    codec_test.cc
    expected_loss_test.cc
    frame_test.cc
    http_target_test.cc
    incoming_links_test.cc
    link_limits_test.cc
    packed_frames_test.cc
    protocol_test.cc
    recorded_frames_test.cc
    key_set_test.cc
    principal_rules_test.cc
    source_profile_test.cc
  DEPS strandlog_wire strandlog_wire_schema strandlog_http_target strandlog_oauth strandlog_source wire_samples)
target_compile_definitions(wire_test PRIVATE STRANDLOG_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

# Real sockets and real time, on loopback only.
strandlog_test(wire_transport_test
  SOURCES
    zmq_curve_test.cc
    zmq_hostile_test.cc
    zmq_recovery_test.cc
    poller_test.cc
    stream_server_test.cc
    zmq_transport_test.cc
  DEPS strandlog_wire strandlog_stream_server)

strandlog_test(decoding_test SOURCES decoding_test.cc record_decoder_test.cc shown_field_test.cc DEPS strandlog_protobuf)
strandlog_test(kafka_codec_test SOURCES kafka_codec_test.cc DEPS strandlog_kafka_codec)
target_compile_options(wire_samples PRIVATE ${STRANDLOG_TEST_CASES})
