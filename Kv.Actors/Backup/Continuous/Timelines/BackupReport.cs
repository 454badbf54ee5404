using System.Text.Json;

namespace Kv.Actors.ContinuousBackups;

/// <summary>A member's report to the others about its continuous backup. It travels as JSON, and has no secret.</summary>
/// <param name="Member">The sender's id.</param>
/// <param name="Location">Its bucket or directory; empty if it has none.</param>
/// <param name="Key">Id of the key that it encrypts with; null if it has not read the key file yet.</param>
/// <param name="Timeline">The name of its timeline; null before its first listing.</param>
/// <param name="Base">The name of the newest base that it has listed.</param>
/// <param name="Uploads">The last log objects that it has uploaded, oldest first. Each continues the one before.</param>
/// <param name="CheckName">The name of the newest check that it knows.</param>
/// <param name="Check">The content of that check.</param>
internal sealed record BackupReport(
    ulong Member, string Location, uint? Key = null, string? Timeline = null, string? Base = null, IReadOnlyList<NeededObject>? Uploads = null,
    string? CheckName = null, BackupCheck? Check = null)
{
    /// <summary>Parses a report; null if it is malformed.</summary>
    public static BackupReport? TryParse(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, BackupJson.Default.BackupReport);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, BackupJson.Default.BackupReport);

    /// <summary>Parses <see cref="Uploads"/>.</summary>
    public List<LogObject> UploadedLog() => [.. (Uploads ?? []).Select(static upload => LogObject.TryParse(upload.Name, upload.Bytes)).OfType<LogObject>()];
}
