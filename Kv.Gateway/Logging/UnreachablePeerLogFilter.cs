using System.Text.RegularExpressions;

namespace Kv.Gateway.Logging;

/// <summary>Suppresses repeated log lines about addresses that Akka.Remote cannot reach: only the first for each is logged.</summary>
/// <remarks>
/// Akka.Remote retries with every message once its gate reopens, and logs each failure: several lines a second for as long as a peer is down. All these
/// messages contain the address and the words <c>gated for</c> or <c>gating instead for</c>:
/// <code>
///  Association with remote system akka.tcp://kv@10.0.0.2:2380 has failed; address is now gated for 300 ms. Reason is: […]
///  Tried to associate with unreachable remote address [akka.tcp://kv@10.0.0.2:2380]. Address is now gated for 300 ms, …
/// </code>
/// Not thread-safe.
/// </remarks>
internal sealed partial class UnreachablePeerLogFilter
{
    /// <summary>Limit of addresses remembered; beyond it every line is logged.</summary>
    public const int MaxAddresses = 1000;

    private readonly HashSet<string> _gated = new(StringComparer.Ordinal);

    /// <summary>Whether a line reports an address that was unreachable already.</summary>
    public bool IsRepeated(string text)
    {
        if (!text.Contains("gated for ", StringComparison.Ordinal) && !text.Contains("gating instead for ", StringComparison.Ordinal))
        {
            return false;
        }

        var address = AkkaAddress().Match(text);
        return address.Success && (_gated.Contains(address.Value) || (_gated.Count < MaxAddresses && !_gated.Add(address.Value)));
    }

    /// <summary>Records a connection to an address; true when it was unreachable before.</summary>
    public bool IsBack(string address) => _gated.Remove(address);

    [GeneratedRegex(@"akka(\.\w+)*://[^\s\]]+", RegexOptions.CultureInvariant)]
    private static partial Regex AkkaAddress();
}
