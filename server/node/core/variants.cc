// Instantiates the module's large variants. See common/large_variant.h.

#include "common/large_variant_members.h"
#include "server/node/core/admin.h"
#include "server/node/core/operation.h"
#include "server/node/core/shard_message.h"
#include "server/node/core/transaction.h"

template class kvd::OutOfLine<kvd::node::Administer::Request::Base>;
template class kvd::OutOfLine<kvd::node::Errand::Step::Base>;
template class kvd::OutOfLine<kvd::node::Operation::Base>;
template class kvd::OutOfLine<kvd::node::Result::Base>;
template class kvd::OutOfLine<kvd::node::ShardNote::Base>;
