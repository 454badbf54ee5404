namespace Kv.Client.Akka;

/// <summary>Limits of the transactions of a <see cref="KvFlow"/>.</summary>
/// <example><code>
/// // For a server with --max-txn-ops=1024:
/// var write = KvFlow.Write&lt;string&gt;(kv, key => [KvOperation.Delete(key)], options: new KvFlowOptions { MaxOperations = 1024, MaxBytes = 1 &lt;&lt; 20 });
/// </code></example>
public sealed record KvFlowOptions
{
    /// <summary>Operations in one transaction, including two that the client adds. At least 3, and at most the server's <c>--max-txn-ops</c>.</summary>
    public int MaxOperations { get; init; } = 128;

    /// <summary>
    /// Size of one transaction, including 1 KiB for the client's additions. At least 2 KiB, and at most the server's <c>--max-request-bytes</c>.
    /// </summary>
    public int MaxBytes { get; init; } = 512 * 1024;
}
