namespace Kv.Gateway.Config;

/// <summary>Listeners of ZooKeeper's client protocol: <c>--enable-zookeeper</c> and <c>--listen-zookeeper-urls</c>.</summary>
/// <param name="ListenUrls">At least one. The scheme <c>https</c> means TLS.</param>
internal sealed record ZooKeeperOptions(IReadOnlyList<KvUrl> ListenUrls)
{
    /// <summary>The port of the first member of a trial cluster. Each further member adds ten.</summary>
    public const int FirstPort = 2181;

    /// <summary>Returns null when the protocol is off.</summary>
    public static ZooKeeperOptions? Read(FlagValues flags) =>
        flags.IsTrue("enable-zookeeper") ? new ZooKeeperOptions(flags.Urls("listen-zookeeper-urls")) : null;
}
