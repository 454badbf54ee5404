using System.Security.Cryptography;

namespace Kv.Gateway.Tls;

/// <summary>An object read from one or several files, which are read again when their content has changed. Thread-safe.</summary>
/// <remarks>
/// Contents are compared rather than modification times, because Kubernetes renews a secret by switching a directory symlink, which leaves the time of the
/// file's own link unchanged. Every call reads each file.
/// </remarks>
/// <param name="parse">Parses the files' contents.</param>
/// <param name="files">Their paths.</param>
internal sealed class ReloadingFiles<T>(Func<byte[][], T> parse, params string[] files)
    where T : class
{
    private readonly Lock _gate = new();
    private byte[][]? _bytes;
    private T? _current;

    /// <summary>Returns the object for the files' current contents.</summary>
    /// <exception cref="InvalidDataException">A file cannot be read or parsed.</exception>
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
