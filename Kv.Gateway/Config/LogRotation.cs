using System.Text.Json;

namespace Kv.Gateway.Config;

/// <summary>When a log file is rotated, and which rotated files are kept: <c>--log-rotation-config-json</c>.</summary>
/// <param name="MaxMegabytes">Maximum size of a file, in MiB.</param>
/// <param name="MaxDays">Age at which rotated files are deleted; 0 means never.</param>
/// <param name="MaxBackups">Number of rotated files to keep; 0 keeps all.</param>
/// <param name="HasLocalTime">Whether the time in their names is local, not UTC.</param>
/// <param name="Compresses">Whether they are compressed with gzip.</param>
public sealed record LogRotation(int MaxMegabytes, int MaxDays, int MaxBackups, bool HasLocalTime, bool Compresses)
{
    private const int DefaultMegabytes = 100;

    /// <summary>Parses the flag's JSON. As in etcd, missing keys get their defaults and unknown keys are ignored.</summary>
    /// <returns>Null on success; otherwise etcd's error text.</returns>
    public static string? TryParse(string json, out LogRotation? rotation)
    {
        rotation = null;
        try
        {
            using var document = JsonDocument.Parse(json);
            var root = document.RootElement;
            var megabytes = Number(root, "maxsize");
            rotation = new LogRotation(
                megabytes == 0 ? DefaultMegabytes : megabytes, Number(root, "maxage"),
                Number(root, "maxbackups"), Flag(root, "localtime"), Flag(root, "compress"));
            return megabytes < 0 || rotation.MaxDays < 0 || rotation.MaxBackups < 0 ? "invalid log rotation config: numbers must not be negative" : null;
        }
        catch (JsonException wrong)
        {
            return $"improperly formatted log rotation config: {wrong.Message}";
        }
        catch (Exception wrong) when (wrong is InvalidOperationException or FormatException)
        {
            return $"invalid log rotation config: {wrong.Message}";
        }
    }

    private static int Number(JsonElement root, string name) => root.TryGetProperty(name, out var value) ? value.GetInt32() : 0;

    private static bool Flag(JsonElement root, string name) => root.TryGetProperty(name, out var value) && value.GetBoolean();
}
