using System.Text.Json.Serialization;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>A problem of the cluster. Its JSON is part of <c>kvactors status -w json</c>, so neither its names nor the ids may change.</summary>
/// <param name="Summary">One sentence. Like the advice, it names no key, client or file.</param>
internal sealed record Finding(string Id, Severity Severity, string Summary, string Advice)
{
    public string? Member { get; init; }

    public string? Tenant { get; init; }

    /// <summary>The measured share, seconds or count.</summary>
    public double? Value { get; init; }

    /// <summary>A shell command that carries out the advice.</summary>
    public string? Command { get; init; }

    /// <summary>Keys, clients, files and errors, which only root sees.</summary>
    public string? Detail { get; init; }

    [JsonIgnore]
    public bool NeedsLogin { get; init; }

    [JsonIgnore]
    public string SeverityName => Severity.ToString().ToLowerInvariant();

    /// <summary>Identifies the finding while its text and its value change.</summary>
    [JsonIgnore]
    public (string Id, string Member, string Tenant) Key => (Id, Member ?? "", Tenant ?? "");
}
