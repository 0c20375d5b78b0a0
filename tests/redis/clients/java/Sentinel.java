// Lettuce through Sentinel, for tests/redis/failover.
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import java.util.Scanner;

public class Sentinel {
  public static void main(String[] ports) throws Exception {
    var address = "redis-sentinel://127.0.0.1:" + String.join(",127.0.0.1:", ports) + "#kvd";
    try (var client = RedisClient.create(address); var connection = client.connect()) {
      var redis = connection.sync();
      for (var lines = new Scanner(System.in); lines.hasNextLine();) {
        var line = lines.nextLine();
        while (true) {
          try {
            redis.set("lettuce", line);
            System.out.println(redis.info("server").split("tcp_port:")[1].split("\r")[0]);
            break;
          } catch (RedisException error) {
            System.err.println(error);
            Thread.sleep(50);
          }
        }
      }
    }
  }
}
