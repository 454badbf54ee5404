using System.Collections.Concurrent;
using System.Text;
using Kv.Testing;

namespace Kv.Chaos.Pressure.Store;

/// <summary>Checks every value that a client receives, and that none comes from a refused write. Thread-safe.</summary>
/// <remarks>Each request has a number, which all its values begin with. The values that fill the store have 0.</remarks>
internal sealed class Evidence
{
    private const int MaxViolations = 5;

    /// <summary>The errors after which a write has certainly changed nothing.</summary>
    private static readonly string[] _refusals =
        ["too many requests", "there is no connection available", "database space exceeded", "request is too large", "not found", "too many leases"];

    private readonly ConcurrentDictionary<long, string> _refused = new();
    private readonly ConcurrentDictionary<long, bool> _seen = new();
    private readonly ConcurrentQueue<string> _violations = new();
    private long _number;

    /// <summary>Returns a number that no other request or key has.</summary>
    public long NextNumber() => Interlocked.Increment(ref _number);

    /// <summary>Records the error of a write, which may or may not be a refusal.</summary>
    public void Failed(long write, string error)
    {
        if (Array.Find(_refusals, refusal => error.Contains(refusal, StringComparison.Ordinal)) is { } refusal)
        {
            _refused[write] = refusal;
        }
    }

    /// <summary>Checks a value. An empty one is a deletion, was omitted from the response, or was written without a value.</summary>
    public void Received(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty)
        {
            return;
        }

        if (!TestValues.Matches(key, value))
        {
            Add($"a client has received {value.Length} wrong bytes for {Encoding.UTF8.GetString(key[..Math.Min(key.Length, 40)])}");
        }
        else if (TestValues.WriteOf(value) is > 0 and var write)
        {
            _seen.TryAdd(write, true);
        }
    }

    public void Add(string violation)
    {
        if (_violations.Count < MaxViolations)
        {
            _violations.Enqueue(violation);
        }
    }

    public IEnumerable<string> FindViolations()
    {
        var applied = _refused.Where(refused => _seen.ContainsKey(refused.Key));
        var described = applied.Select(static refused => $"write {refused.Key} was refused with \"{refused.Value}\", but a client has read its value");
        return [.. _violations, .. described.Take(MaxViolations)];
    }
}
