namespace Kv.Actors.Model;

/// <summary>Thrown for a value that cannot be read from its file, if the member continues without it. Only the read fails.</summary>
/// <param name="message">Names the value and the damage.</param>
/// <param name="path">The file.</param>
/// <param name="inner">The failure of the read.</param>
internal sealed class LostValueException(string message, string path, IOException inner) : IOException(message, inner)
{
    public string Path { get; } = path;
}
