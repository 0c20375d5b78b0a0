// Spring Session's indexed repository, for tests/redis/listeners. One application makes sessions,
// and another, at another node, has to hear of their ends.
import java.time.Duration;
import java.util.concurrent.LinkedBlockingQueue;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.session.FindByIndexNameSessionRepository;
import org.springframework.session.Session;
import org.springframework.session.data.redis.config.annotation.web.http.EnableRedisIndexedHttpSession;
import org.springframework.session.events.SessionDeletedEvent;
import org.springframework.session.events.SessionDestroyedEvent;
import org.springframework.session.events.SessionExpiredEvent;

public class SpringSession {
  @Configuration(proxyBeanMethods = false)
  @EnableRedisIndexedHttpSession
  public static class Application {}

  static AnnotationConfigApplicationContext start(String port) {
    var context = new AnnotationConfigApplicationContext();
    context.registerBean(LettuceConnectionFactory.class,
        () -> new LettuceConnectionFactory("127.0.0.1", Integer.parseInt(port)));
    context.register(Application.class);
    context.refresh();
    return context;
  }

  static String logIn(FindByIndexNameSessionRepository<Session> sessions, int seconds) {
    Session session = sessions.createSession();
    session.setAttribute(FindByIndexNameSessionRepository.PRINCIPAL_NAME_INDEX_NAME, "alice");
    session.setMaxInactiveInterval(Duration.ofSeconds(seconds));
    sessions.save(session);
    return session.getId();
  }

  @SuppressWarnings("unchecked")
  public static void main(String[] ports) throws Exception {
    var ends = new LinkedBlockingQueue<SessionDestroyedEvent>();
    try (var writer = start(ports[0]); var listener = start(ports[1])) {
      listener.addApplicationListener(event -> {
        if (event instanceof SessionDestroyedEvent end) ends.add(end);
      });
      FindByIndexNameSessionRepository<Session> sessions =
          writer.getBean(FindByIndexNameSessionRepository.class);
      String lasting = logIn(sessions, 3600);
      String brief = logIn(sessions, 2);
      var first = ends.take();
      assert first instanceof SessionExpiredEvent && first.getSessionId().equals(brief) : first;
      assert sessions.findByPrincipalName("alice").containsKey(lasting);
      sessions.deleteById(lasting);
      var next = ends.take();
      assert next instanceof SessionDeletedEvent && next.getSessionId().equals(lasting) : next;
    }
    System.exit(0);
  }
}
