// Lettuce: commands that are sent without waiting take effect in their order. Run with -ea.
import io.lettuce.core.RedisClient;
import io.lettuce.core.SetArgs;

void main(String[] args) throws Exception {
  try (var client = RedisClient.create("redis://127.0.0.1:" + args[0]); var connection = client.connect()) {
    var redis = connection.async();
    long turn = 0;
    for (var turns = new Scanner(System.in); turns.hasNextLong(); IO.println(turn)) {
      turn = turns.nextLong();
      var first = redis.set("lettuce:" + turn, "first", SetArgs.Builder.nx().ex(3600));
      var second = redis.set("lettuce:" + turn, "second", SetArgs.Builder.nx());
      var count = redis.incr("lettuce:count");
      assert "OK".equals(first.get()) && second.get() == null : first.get() + " " + second.get();
      assert count.get() == turn : count.get();
    }
    for (long id = 1; id <= turn; id++) {
      assert "first".equals(redis.get("lettuce:" + id).get()) : id;
      assert redis.ttl("lettuce:" + id).get() > 0 : id;
    }
  }
}
