namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>The key that was changed most often in about the last minute.</summary>
/// <param name="Changes">The changes of all keys in that time.</param>
internal sealed record HotKey(string Key, double Share, int Changes);
