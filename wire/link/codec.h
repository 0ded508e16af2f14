// Link messages to structs of the schema and back.
#pragma once

#include "wire/queue/codec.h"

namespace strandlog::wire {

void put(const LinkRequest& value, schema::LinkRequest::Builder builder);
LinkRequest get(schema::LinkRequest::Reader reader, Reading& reading);
void put(const LinkAnswer& value, schema::LinkAnswer::Builder builder);
LinkAnswer get(schema::LinkAnswer::Reader reader, Reading& reading);
void put(const LinkStepRequest& value, schema::LinkStepRequest::Builder builder);
LinkStepRequest get(schema::LinkStepRequest::Reader reader, Reading& reading);
void put(const LinkStepAnswer& value, schema::LinkStepAnswer::Builder builder);
LinkStepAnswer get(schema::LinkStepAnswer::Reader reader, Reading& reading);

}  // namespace strandlog::wire
