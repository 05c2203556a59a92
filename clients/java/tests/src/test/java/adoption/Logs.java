package adoption;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import org.slf4j.LoggerFactory;
import org.slf4j.bridge.SLF4JBridgeHandler;

/** Collects the warnings and errors of the process. */
final class Logs extends AppenderBase<ILoggingEvent> {
    private static final StringBuffer TEXT = new StringBuffer();

    static void install() {
        System.setProperty("org.springframework.boot.logging.LoggingSystem", "none");
        SLF4JBridgeHandler.removeHandlersForRootLogger();
        SLF4JBridgeHandler.install();
        Logger root = (Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
        Logs appender = new Logs();
        appender.start();
        root.setLevel(Level.WARN);
        root.detachAndStopAllAppenders();
        root.addAppender(appender);
    }

    /** Returns what was logged since the last call. */
    static String take() {
        String text = TEXT.toString();
        TEXT.setLength(0);
        return text;
    }

    @Override
    protected void append(ILoggingEvent event) {
        TEXT.append(event.getFormattedMessage()).append('\n');
    }
}
