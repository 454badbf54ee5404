namespace Kv.Actors.Model;

/// <summary>The things that a client can keep open for any time.</summary>
internal enum ClientResource
{
    Connections,
    Streams,
    Watchers,
    ZooKeeperWatches,
}

/// <summary>The measured memory of one idle connection, stream or watcher. Data in transit is charged separately.</summary>
/// <param name="Bytes">The total.</param>
/// <param name="NativeBytes">The part outside the heap: the kernel's socket, and OpenSSL's state.</param>
internal readonly record struct MemoryCost(ClientResource Resource, int Bytes, int NativeBytes = 0)
{
    private const int KiB = 1024;

    /// <summary>Whether it adds to something that is already counted.</summary>
    public bool IsGrowth { get; init; }

    /// <summary>With the few buffers that a connection may hold however short memory is.</summary>
    public static MemoryCost Connection => new(ClientResource.Connections, 20 * KiB, 2 * KiB);

    /// <summary>With OpenSSL's state after the handshake.</summary>
    public static MemoryCost TlsConnection => new(ClientResource.Connections, 44 * KiB, 32 * KiB);

    /// <summary>A buffer that OpenSSL keeps once a connection has received a large record, and another once it has sent one.</summary>
    public static MemoryCost TlsBuffer => new(ClientResource.Connections, 20 * KiB, 20 * KiB) { IsGrowth = true };

    /// <summary>A call with a watch stream's actors, which locks and elections use too.</summary>
    public static MemoryCost WatchStream => new(ClientResource.Streams, 17 * KiB);

    public static MemoryCost KeepAliveStream => new(ClientResource.Streams, 3 * KiB);

    public static MemoryCost Watcher(int keyBytes) => new(ClientResource.Watchers, 450 + keyBytes);

    public static MemoryCost ZooKeeperWatch(int pathLength) => new(ClientResource.ZooKeeperWatches, 320 + (2 * sizeof(char) * pathLength));

    public static MemoryCost Typical(ClientResource resource) => resource switch
    {
        ClientResource.Connections => TlsConnection,
        ClientResource.Streams => WatchStream,
        ClientResource.Watchers => Watcher(keyBytes: 64),
        _ => ZooKeeperWatch(pathLength: 32),
    };
}
