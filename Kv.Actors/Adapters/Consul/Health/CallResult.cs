namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>The result of running a health check once.</summary>
/// <param name="Status"><c>passing</c>, <c>warning</c> or <c>critical</c>.</param>
/// <param name="Output">The target's response, or the error.</param>
/// <param name="IsLate">Whether the check timed out.</param>
internal sealed record CallResult(string Status, string Output, bool IsLate = false)
{
    /// <summary>Longer output is truncated.</summary>
    public const int MaxOutputBytes = 4096;
}
