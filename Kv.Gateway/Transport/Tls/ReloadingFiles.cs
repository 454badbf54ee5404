using System.Security.Cryptography;

namespace Kv.Gateway.Tls;

/// <summary>An object read from one or several files, which are read again when their content has changed. Thread-safe.</summary>
/// <remarks>
/// Bytes, not times, are compared: Kubernetes renews a secret by changing a link in the middle of its path, which leaves the time of the file's own link as it was.
/// Costs a read of each file at every call.
/// </remarks>
/// <param name="parse">Makes the object of the files' bytes.</param>
/// <param name="files">Their paths.</param>
internal sealed class ReloadingFiles<T>(Func<byte[][], T> parse, params string[] files)
    where T : class
{
    private readonly Lock _gate = new();
    private byte[][]? _bytes;
    private T? _current;

    /// <summary>The object as the files have it now.</summary>
    /// <exception cref="InvalidDataException">A file cannot be read, or holds something else.</exception>
    public T Read()
    {
        lock (_gate)
        {
            try
            {
                var bytes = Array.ConvertAll(files, File.ReadAllBytes);
                if (_bytes is null || !bytes.Zip(_bytes).All(static pair => pair.First.AsSpan().SequenceEqual(pair.Second)))
                {
                    _current = parse(bytes);
                    _bytes = bytes;
                }

                return _current!;
            }
            catch (Exception wrong) when (wrong is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
            {
                throw new InvalidDataException(wrong.Message, wrong);
            }
        }
    }
}
