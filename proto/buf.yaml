# Rules for the proto files; tests/tidy/protocol runs buf with them.
version: v2

lint:
  use: [STANDARD, COMMENT_RPC]
  # Interfaces that Google and gRPC have defined.
  ignore: [google, grpc]
  except:
    # "kvd.v1.KV": the names are on the wire and in every client, and say enough.
    - SERVICE_SUFFIX
  ignore_only:
    # A change is planned by what would start it, and every call about one job answers with it.
    RPC_REQUEST_RESPONSE_UNIQUE: [kvd/v1/admin.proto, kvd/peer]
    RPC_REQUEST_STANDARD_NAME: [kvd/v1/admin.proto, kvd/peer]
    # Nodes exchange frames, the same both ways.
    RPC_RESPONSE_STANDARD_NAME: [kvd/v1/admin.proto, kvd/peer]

breaking:
  # Clients compile against kvd.v1: not even a name may change.
  use: [FILE, FIELD_NO_DELETE_UNLESS_NUMBER_RESERVED, FIELD_NO_DELETE_UNLESS_NAME_RESERVED]
  ignore: [google]
  ignore_only:
    # What nodes say to one another may lose a field that is reserved, and its type: both ends are kvd.
    FIELD_NO_DELETE: [kvd/peer]
    MESSAGE_NO_DELETE: [kvd/peer]
