package shop;

import java.io.PrintStream;
import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;

/**
 * Servers and callers of Dubbo and SOFARPC, with direct addresses. Each line of the input is a command, and gets one line: "ok", with the
 * answer of a call, or "error" with the reason.
 *
 * <pre>
 * serve dubbo|bolt HOST:PORT NAME
 * stop  dubbo|bolt HOST:PORT
 * call  dubbo|bolt HOST:PORT get|create [SHARD]
 * </pre>
 */
public class Peers {
  interface Library {
    /** Starts a server, and returns what stops it. */
    Runnable serve(String host, int port, Orders orders);

    Orders connect(String address);

    /** Attaches a shard to the next call, or none for null. */
    void attach(String shard);
  }

  public record Named(String get) implements Orders {
    public String create(Order order) {
      return get;
    }
  }

  static final Map<String, Library> libraries = new HashMap<>();
  static final Map<String, Runnable> servers = new HashMap<>();
  static final Map<String, Orders> stubs = new HashMap<>();

  public static void main(String[] args) {
    PrintStream answers = System.out;
    System.setOut(System.err); // the libraries log there
    for (Scanner in = new Scanner(System.in); in.hasNextLine(); ) {
      try {
        answers.println("ok " + run(in.nextLine().split(" ")));
      } catch (RuntimeException | LinkageError e) {
        e.printStackTrace();
        answers.println("error " + e.toString().replace('\n', ' '));
      }
    }
    Runtime.getRuntime().halt(0);
  }

  static String run(String[] words) {
    Library library = libraries.computeIfAbsent(words[1], name -> name.equals("dubbo") ? new Dubbo() : new Sofa());
    String address = words[2];
    switch (words[0]) {
      case "serve" -> {
        String[] parts = address.split(":");
        servers.put(address, library.serve(parts[0], Integer.parseInt(parts[1]), new Named(words[3])));
      }
      case "stop" -> servers.remove(address).run();
      default -> {
        Orders orders = stubs.computeIfAbsent(address, library::connect);
        library.attach(words.length > 4 ? words[4] : null);
        return words[3].equals("get") ? orders.get() : orders.create(new Orders.Order());
      }
    }
    return "";
  }
}
