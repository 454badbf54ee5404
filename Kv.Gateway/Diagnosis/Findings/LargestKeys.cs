namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>The prefixes and keys with the largest shares of the store, each as a list for a reader; null if none stands out.</summary>
internal sealed record LargestKeys(string? Bytes, string? EventBytes, string? Memory, string? OldVersions, string? Leased);
