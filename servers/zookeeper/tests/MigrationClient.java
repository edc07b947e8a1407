// A Curator client for migration.py. It holds a lock, leads a latch and caches a node, and prints its state for each line of input.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.framework.state.SessionConnectionStateErrorPolicy;
import org.apache.curator.retry.RetryForever;

public class MigrationClient {
    public static void main(String[] args) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.builder()
            .connectString(args[0])
            .sessionTimeoutMs(Integer.parseInt(args[1]))
            .connectionStateErrorPolicy(new SessionConnectionStateErrorPolicy())
            .retryPolicy(new RetryForever(200))
            .build();
        AtomicInteger losses = new AtomicInteger();
        client.getConnectionStateListenable().addListener((ignored, state) -> {
            if (state == ConnectionState.LOST) losses.incrementAndGet();
        });
        client.start();
        new InterProcessMutex(client, "/curator/lock").acquire();
        LeaderLatch latch = new LeaderLatch(client, "/curator/latch");
        latch.start();
        latch.await();
        CuratorCache cache = CuratorCache.build(client, "/watched");
        cache.start();

        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        while (input.readLine() != null) {
            System.out.printf("{\"connected\": %b, \"session\": %d, \"losses\": %d, \"leads\": %b, \"watched\": \"%s\"}%n",
                client.getZookeeperClient().isConnected(),
                client.getZookeeperClient().getZooKeeper().getSessionId(),
                losses.get(),
                latch.hasLeadership(),
                cache.get("/watched").map(node -> new String(node.getData())).orElse(""));
        }
        System.exit(0);
    }
}
