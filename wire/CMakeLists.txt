# Generated code is a library of its own: no warning flags of ours, headers as SYSTEM.
set(CAPNPC_OUTPUT_DIR ${PROJECT_BINARY_DIR}/generated)
set(CAPNPC_SRC_PREFIX ${PROJECT_SOURCE_DIR})
file(MAKE_DIRECTORY ${CAPNPC_OUTPUT_DIR}/wire/schema)
set(schemas
  schema/common.capnp
  schema/client.capnp
  schema/peer.capnp
  schema/catalog.capnp
  schema/groups.capnp
  schema/security.capnp)
capnp_generate_cpp(WIRE_SCHEMA_SOURCES WIRE_SCHEMA_HEADERS ${schemas})
set(fields ${CAPNPC_OUTPUT_DIR}/wire/schema/fields.h)
add_custom_command(OUTPUT ${fields} VERBATIM
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${fields} -P ${CMAKE_CURRENT_SOURCE_DIR}/schema/generate_fields.cmake
  DEPENDS schema/generate_fields.cmake ${schemas})
add_library(strandlog_wire_schema STATIC ${WIRE_SCHEMA_SOURCES} ${WIRE_SCHEMA_HEADERS} ${fields})
target_compile_features(strandlog_wire_schema PUBLIC cxx_std_23)
target_compile_options(strandlog_wire_schema
  PRIVATE -w
  PUBLIC "SHELL:-include \"${CMAKE_CURRENT_SOURCE_DIR}/codec_comparisons.h\"")
set_target_properties(strandlog_wire_schema PROPERTIES ${STRANDLOG_SHAREABLE})
target_include_directories(strandlog_wire_schema SYSTEM PUBLIC ${CAPNPC_OUTPUT_DIR})
target_link_libraries(strandlog_wire_schema PUBLIC CapnProto::capnp)

strandlog_library(wire
  SOURCES
    codec_answer.cc
    codec_catalog.cc
    codec_common.cc
    keys/placement.cc
    codec_groups.cc
    codec_peer.cc
    codec_request.cc
    frame.cc
    host_address.cc
    inbound_limits.cc
    incoming_links.cc
    detail/large_variant.cc
    name_resolver.cc
    packing/group_slices.cc
    packing/packed_frames.cc
    security/greeting_probe.cc
    stream/poller.cc
    tcp_counters.cc
    zmq_inbound_guard.cc
    zmq_outgoing_link.cc
    zmq_send.cc
    zmq_socket.cc
    zmq_transport.cc
    zmq_zap_handler.cc
  DEPS strandlog_security strandlog_base
  PRIVATE_DEPS strandlog_wire_schema cppzmq)
# What a class of a header is made of here has no name outside: that needs a file compiled alone.
set_source_files_properties(zmq_transport.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

if(NOT STRANDLOG_CLIENT_ONLY)
  strandlog_library(stream_server
    SOURCES security/local_users.cc stream/principal_rules.cc stream/tcp_server.cc stream/tls_context.cc stream/tls_files.cc stream/tls_server.cc
      stream/io_thread.cc stream/threaded_server.cc
    DEPS strandlog_wire strandlog_base OpenSSL::SSL
    PRIVATE_DEPS strandlog_re2)
  strandlog_library(oauth SOURCES oauth/claims.cc oauth/key_set.cc DEPS strandlog_security strandlog_base PRIVATE_DEPS
    PkgConfig::STRANDLOG_CJOSE OpenSSL::Crypto)
  strandlog_library(http_target SOURCES http/target.cc DEPS strandlog_base)
  add_subdirectory(decoding)
  add_subdirectory(kafka)
  strandlog_library(source SOURCES source/connection.cc source/profile.cc source/tls_client.cc source/tls_socket.cc
    DEPS strandlog_stream_server strandlog_kafka_codec strandlog_security strandlog_base)
endif()
