// Lettuce through Sentinel, for tests/redis/failover.
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;

void main(String[] ports) throws Exception {
  var address = "redis-sentinel://127.0.0.1:" + String.join(",127.0.0.1:", ports) + "#kvd";
  try (var client = RedisClient.create(address); var connection = client.connect()) {
    var redis = connection.sync();
    for (String line; (line = IO.readln()) != null;) {
      while (true) {
        try {
          redis.set("lettuce", line);
          IO.println(redis.info("server").split("tcp_port:")[1].split("\r")[0]);
          break;
        } catch (RedisException error) {
          System.err.println(error);
          Thread.sleep(50);
        }
      }
    }
  }
}
