package adoption;

import org.junit.platform.launcher.LauncherSession;
import org.junit.platform.launcher.LauncherSessionListener;

/** Prepares the process before the first test. JUnit finds this class through META-INF/services. */
public final class Session implements LauncherSessionListener {
    @Override
    public void launcherSessionOpened(LauncherSession session) {
        Logs.install();
    }

    @Override
    public void launcherSessionClosed(LauncherSession session) {
        Database.dropAll();
    }
}
