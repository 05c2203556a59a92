package adoption;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/** Passes connections on to the test's server. It counts the messages whose reply the driver waits for. */
final class Relay implements AutoCloseable {
    private static final String SYNC = "S\0\0\0\4";

    final AtomicInteger roundTrips = new AtomicInteger();
    private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
    private final AtomicReference<String> trap = new AtomicReference<>();

    Relay() throws IOException {
        start(() -> {
            while (true) {
                link(listener.accept());
            }
        });
    }

    String formatUrl(Database database) {
        return "jdbc:postgresql://127.0.0.1:" + listener.getLocalPort() + "/" + database.name() + "?sslmode=disable";
    }

    /** Closes the next connection that sends the text, when the server's reply to it arrives. */
    void loseReplyTo(String text) {
        trap.set(text);
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }

    private void link(Socket client) throws IOException {
        int port = Database.findServer().getPort();
        Socket server = new Socket(Database.findServer().getHost(), port < 0 ? 5432 : port);
        AtomicBoolean isTrapped = new AtomicBoolean();
        start(() -> copy(client, server, data -> {
            // The driver sends BEGIN as a simple query, sometimes in its own packet, and does not wait for its reply.
            if (data.endsWith(SYNC) || data.startsWith("Q") && !data.startsWith("BEGIN", 5)) {
                roundTrips.incrementAndGet();
            }
            String text = trap.get();
            if (text != null && data.contains(text) && trap.compareAndSet(text, null)) {
                isTrapped.set(true);
            }
        }));
        start(() -> copy(server, client, data -> {
            if (isTrapped.get()) {
                throw new IOException("the reply is lost");
            }
        }));
    }

    private static void copy(Socket from, Socket to, Watcher watcher) throws IOException {
        try (from; to) {
            to.setTcpNoDelay(true);
            byte[] buffer = new byte[1 << 16];
            for (int size = from.getInputStream().read(buffer); size > 0; size = from.getInputStream().read(buffer)) {
                watcher.see(new String(buffer, 0, size, StandardCharsets.ISO_8859_1));
                to.getOutputStream().write(buffer, 0, size);
            }
        }
    }

    private static void start(Loop loop) {
        Thread thread = new Thread(() -> {
            try {
                loop.run();
            } catch (IOException e) {
                return; // A closed socket ends the loop.
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    private interface Loop {
        void run() throws IOException;
    }

    private interface Watcher {
        void see(String data) throws IOException;
    }
}
