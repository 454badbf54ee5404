namespace Kv.Actors.Model;

/// <summary>Thrown for a value that cannot be read from its segment, if the member continues without it. Only the read fails.</summary>
/// <param name="message">Names the value and the damage.</param>
/// <param name="path">The segment.</param>
/// <param name="inner">The failure of the read.</param>
internal sealed class LostValueException(string message, string path, IOException inner) : IOException(message, inner)
{
    /// <summary>Path of the segment.</summary>
    public string Path { get; } = path;
}
