namespace Kv.Gateway.Config;

/// <summary>The feature gates of etcd 3.6 to 3.8: <c>--feature-gates=Name=true,…</c>.</summary>
public static class FeatureGates
{
    /// <summary>Name, default and stage of every gate, and whether the gate has an effect here.</summary>
    private static readonly Dictionary<string, (bool Default, bool IsAlpha, bool HasEffect)> _gates = new(StringComparer.Ordinal)
    {
        ["StopGRPCServiceOnDefrag"] = (false, true, false),            // defragmentation blocks nothing here
        ["InitialCorruptCheck"] = (false, true, true),
        ["CompactHashCheck"] = (false, true, true),
        ["TxnModeWriteWithSharedBuffer"] = (true, false, false),       // tunes etcd's backend
        ["LeaseCheckpoint"] = (false, true, true),
        ["LeaseCheckpointPersist"] = (false, true, false),             // replicated TTLs are always persisted here
        ["SetMemberLocalAddr"] = (false, true, true),
        ["FastLeaseKeepAlive"] = (true, false, false),                 // tunes etcd's apply loop
        ["PriorityRequest"] = (false, true, false),                    // tunes etcd's apply loop
        ["NonBlockingDefrag"] = (true, false, false),                  // defragmentation blocks nothing here
    };

    /// <summary>Returns the error in a list such as <c>Name=true,…</c>, in etcd's words; null if it is valid.</summary>
    public static string? Problem(string text)
    {
        foreach (var part in FlagText.List(text))
        {
            var equals = part.IndexOf('=', StringComparison.Ordinal);
            if (equals < 0)
            {
                return $"missing bool value for {part}";
            }

            var (name, value) = (part[..equals].Trim(), part[(equals + 1)..].Trim());
            if (!_gates.ContainsKey(name) && name is not ("AllAlpha" or "AllBeta"))
            {
                return $"unrecognized feature gate: {name}";
            }

            if (FlagText.Bool(value) is null)
            {
                return $"invalid value of {name}={value}, err: parse error";
            }
        }

        return null;
    }

    /// <summary>Whether a gate is enabled: by name, by its stage (<c>AllAlpha</c>, <c>AllBeta</c>), or by default.</summary>
    /// <param name="text">A list that <see cref="Problem"/> accepts.</param>
    /// <param name="name">One of the gates.</param>
    public static bool IsOpen(string text, string name)
    {
        var gate = _gates[name];
        return Given(text, name) ?? Given(text, gate.IsAlpha ? "AllAlpha" : "AllBeta") ?? gate.Default;
    }

    /// <summary>Returns the gates that differ from their default but have no effect here.</summary>
    public static IEnumerable<string> WithoutEffect(string text) =>
        _gates.Where(gate => !gate.Value.HasEffect && Given(text, gate.Key) is { } given && given != gate.Value.Default).Select(static gate => gate.Key);

    /// <summary>Lists all gates with etcd's name for their stage, and whether they are enabled.</summary>
    internal static IEnumerable<(string Name, string Stage, bool IsOpen)> List(string text) =>
        _gates.Select(gate => (gate.Key, gate.Value.IsAlpha ? "ALPHA" : "BETA", IsOpen(text, gate.Key)));

    private static bool? Given(string text, string name) => FlagText.List(text)
        .Select(static part => part.Split('=', 2, StringSplitOptions.TrimEntries))
        .Where(part => part[0] == name)
        .Select(static part => FlagText.Bool(part[1]))
        .LastOrDefault();
}
