# Annotations for generate_fields.cmake. They do not affect the encoding, so clients can ignore them.
@0xb1f6c3e08d5a4927;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("strandlog::wire::schema");

# The member of the C++ struct, if it is not the field's name in snake case. "" is the whole value,
# which is the default in a union.
annotation member(field, group, union) :Text;
# An empty text or list is left out.
annotation omitEmpty(field) :Void;
# put_manual() and read_manual() handle it. In a union, the generated code treats it as unknown.
annotation manual(field) :Void;
# check_fields() validates the value after it is read.
annotation checked(struct) :Void;
# The C++ type of a union's field. On the union, it is a pattern in which * is the field's name.
annotation type(field, union) :Text;
# What the error about an unknown field calls the union.
annotation noun(union) :Text;
