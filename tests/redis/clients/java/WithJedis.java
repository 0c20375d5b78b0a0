// Jedis: a hash for each user, and a transaction that counts them. Run with -ea.
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.RedisClient;

void main(String[] args) {
  var config = DefaultJedisClientConfig.builder().timeoutMillis(60_000).build();
  try (var redis = RedisClient.builder().hostAndPort("127.0.0.1", Integer.parseInt(args[0]))
      .clientConfig(config).build()) {
    long turn = 0;
    for (var turns = new Scanner(System.in); turns.hasNextLong(); IO.println(turn)) {
      turn = turns.nextLong();
      try (var transaction = redis.multi()) {
        transaction.hset("jedis:user:" + turn, Map.of("id", "" + turn, "plan", "free"));
        transaction.incr("jedis:users");
        var answers = transaction.exec();
        assert answers.equals(List.of(2L, turn)) : answers;
      }
    }
    for (long id = 1; id <= turn; id++) {
      var user = redis.hgetAll("jedis:user:" + id);
      assert user.equals(Map.of("id", "" + id, "plan", "free")) : user;
    }
  }
}
