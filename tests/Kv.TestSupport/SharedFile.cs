namespace Kv.Testing;

/// <summary>Reads a file that the product still writes or replaces. On Windows, the methods of <see cref="File"/> refuse that.</summary>
internal static class SharedFile
{
    public static string ReadAllText(string path)
    {
        using var reader = new StreamReader(path, new FileStreamOptions { Share = FileShare.ReadWrite | FileShare.Delete });
        return reader.ReadToEnd();
    }

    public static string[] ReadAllLines(string path) => ReadAllText(path).Split('\n', StringSplitOptions.RemoveEmptyEntries);
}
