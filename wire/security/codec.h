// Users, ACLs and quotas, to structs of the schema and back.
#pragma once

#include "wire/codec_common.h"
#include "wire/schema/security.capnp.h"

namespace strandlog::wire {

void put(const security::User& user, schema::User::Builder builder);
void put(const security::Acl& acl, schema::Acl::Builder builder);
void put(const security::Quota& quota, schema::Quota::Builder builder);
void put(const ChangeAccess& change, schema::ChangeAccess::Builder builder);
void put(const DescribeAccessRequest& request, schema::DescribeAccessRequest::Builder builder);
void put(const DescribeAccessAnswer& answer, schema::DescribeAccessAnswer::Builder builder);
void put(const OnBehalfOf& caller, schema::OnBehalfOf::Builder builder);

security::User get(schema::User::Reader reader, Reading& reading);
security::Acl get(schema::Acl::Reader reader, Reading& reading);
security::Quota get(schema::Quota::Reader reader, Reading& reading);
ChangeAccess get(schema::ChangeAccess::Reader reader, Reading& reading);
DescribeAccessRequest get(schema::DescribeAccessRequest::Reader reader, Reading& reading);
DescribeAccessAnswer get(schema::DescribeAccessAnswer::Reader reader, Reading& reading);
OnBehalfOf get(schema::OnBehalfOf::Reader reader, Reading& reading);

}  // namespace strandlog::wire
