namespace Kv.Simulation.ZooKeeper;

/// <summary>The events of the ZooKeeper workload that the summary counts.</summary>
internal static class ZooEvents
{
    public const string Opened = "zookeeper: session opened";
    public const string Resumed = "zookeeper: session resumed";
    public const string AtLearner = "zookeeper: connection to a learner";
    public const string AtOnlyVoter = "zookeeper: connection to the only voter";
    public const string Expired = "zookeeper: client told of expiry";
    public const string SilentMember = "zookeeper: silent member given up";
    public const string Notification = "zookeeper: notification";
    public const string MissedChange = "zookeeper: notification of a change during a reconnect";
    public const string Reply = "zookeeper: reply";
    public const string UnansweredWrite = "zookeeper: write without a reply";
}
