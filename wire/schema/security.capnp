# Users, ACLs and quotas, from feature level 6. The catalog's log keeps ChangeAccess for ever.
@0xc3f1a7d24b9e8c15;

using Cxx = import "/capnp/c++.capnp";
using Codec = import "codec.capnp";
$Cxx.namespace("strandlog::wire::schema");

struct ScramCredential {
  hash @0 :UInt8;  # 1: SHA-256, 2: SHA-512
  iterations @1 :UInt32;
  salt @2 :Data;
  storedKey @3 :Data;
  serverKey @4 :Data;
}

struct User {
  name @0 :Text;
  passwords @1 :List(ScramCredential);
  keys @2 :List(Data);  # Curve25519 public keys
  acceptsCertificate @3 :Bool;
}

struct Acl {
  user @0 :Text;
  resource @1 :UInt8;  # Kafka's numbers, as for the operation
  prefix @2 :Bool $Codec.member("is_prefix");
  name @3 :Data;
  operation @4 :UInt8;
  host @5 :Text;
  deny @6 :Bool $Codec.member("is_deny");
}

struct Quota {
  user @0 :Text;  # empty: the default
  produceBytesPerSecond @1 :Int64 = -1;  # -1: not set
  fetchBytesPerSecond @2 :Int64 = -1;
  connections @3 :Int64 = -1;
}

struct UserChange {
  action @0 :Action;
  added @1 :User;
  removedPasswords @2 :List(UInt8);  # hashes
  removedKeys @3 :List(Data);
  revokesCertificate @4 :Bool;
  enum Action {
    create @0;
    alter @1;
    upsert @2;
    delete @3;
  }
}

struct ChangeAccess {
  users @0 :List(UserChange);
  addedAcls @1 :List(Acl);
  removedAcls @2 :List(Acl);
  quotas @3 :List(Quota);  # a limit of 0 removes it
}

struct DescribeAccessRequest {
  part @0 :Part;
  user @1 :Text;  # empty: all
  enum Part {
    users @0;
    acls @1;
    quotas @2;
  }
}

struct DescribeAccessAnswer {
  users @0 :List(User);
  admins @1 :List(User);
  acls @2 :List(Acl);
  quotas @3 :List(Quota);
  clusterKeys @4 :List(Data);
}

struct OnBehalfOf {
  user @0 :Text;
  host @1 :Text;
  external @2 :Bool $Codec.member("is_external");  # the catalog need not have this user
  batch @3 :Data $Codec.omitEmpty;  # the only blob frame of a forwarded produce
  broker @4 :Bool $Codec.member("is_broker");  # from feature level 11: the batch is the broker's own
}
