// Jedis through Sentinel, for tests/redis/listeners. For each line it writes until it succeeds, and
// prints the port of its master.
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.exceptions.JedisException;

void main(String[] ports) throws Exception {
  var sentinels = new HashSet<HostAndPort>();
  for (var port : ports) sentinels.add(new HostAndPort("127.0.0.1", Integer.parseInt(port)));
  var redis = RedisSentinelClient.builder().masterName("kvd").sentinels(sentinels).build();
  for (String line; (line = IO.readln()) != null;) {
    while (true) {
      try {
        redis.set("jedis", line);
        IO.println(redis.getCurrentMaster().getPort());
        break;
      } catch (JedisException error) {
        Thread.sleep(50);
      }
    }
  }
}
